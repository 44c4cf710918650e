# A site of three nodes for trying Skein, without TLS or passwords. Their ports are published on this machine's loopback only.
#
#   docker compose -f packaging/docker/compose.yaml up --build
#   redis-cli -p 7401 SET a 1
#   mosquitto_pub -p 1883 -t hall/door -m open
#
# The dashboard is at http://127.0.0.1:7481/. For a real site, see nas.yaml.
name: skein

x-node: &node
  build: {context: ../.., dockerfile: packaging/docker/Dockerfile}
  entrypoint: skein-with-connectors
  restart: on-failure
  read_only: true
  cap_drop: [ALL]
  environment:
    SKEIN_PEERS: 1@node1:7380,2@node2:7380,3@node3:7380
    SKEIN_BIND: 0.0.0.0
    SKEIN_PEER_BIND: 0.0.0.0
    SKEIN_ALLOW_OPEN: "yes"
    SKEIN_MQTT_PORT: "1883"

services:
  node1:
    <<: *node
    command: --node 1 --advertise 127.0.0.1:7401
    ports: ["127.0.0.1:7401:7379", "127.0.0.1:1883:1883", "127.0.0.1:7481:7381"]
    volumes: ["data1:/var/lib/skein"]
  node2:
    <<: *node
    command: --node 2 --advertise 127.0.0.1:7402
    ports: ["127.0.0.1:7402:7379", "127.0.0.1:1884:1883", "127.0.0.1:7482:7381"]
    volumes: ["data2:/var/lib/skein"]
  node3:
    <<: *node
    command: --node 3 --advertise 127.0.0.1:7403
    ports: ["127.0.0.1:7403:7379", "127.0.0.1:1885:1883", "127.0.0.1:7483:7381"]
    volumes: ["data3:/var/lib/skein"]

volumes:
  data1:
  data2:
  data3:
