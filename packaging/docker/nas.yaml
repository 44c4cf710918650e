# One machine of a real site, with TLS and users. docs/manual/containers.md has the steps.
name: skein-nas

services:
  skein:
    image: localhost/skein
    container_name: skein
    entrypoint: skein-machine
    network_mode: host
    restart: unless-stopped
    stop_grace_period: 1m
    read_only: true
    cap_drop: [ALL]
    environment:
      TZ: Europe/Berlin
    volumes: ["settings:/etc/skein", "data:/var/lib/skein"]

volumes:
  settings:
  data:
