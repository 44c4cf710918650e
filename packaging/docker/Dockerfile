# From the top of the repository, this compiles Skein:
#
#   docker build -f packaging/docker/Dockerfile -t skein .
#
# Or it takes a package that is built already. BASE must then be the release of Debian on which that was built:
#
#   docker build -f packaging/docker/Dockerfile -t skein --build-arg BASE=debian:12-slim --build-arg PACKAGE=skein_VERSION_amd64.deb .
ARG BASE=debian:13-slim

FROM $BASE AS build
ARG PACKAGE=
COPY . /source
WORKDIR /source
RUN if [ -n "$PACKAGE" ]; then package=$PACKAGE; else package=$(script/package); fi && cp "$package" /skein.deb

FROM $BASE
COPY --from=build /skein.deb /
# What the package recommends is what connectors need.
RUN export DEBIAN_FRONTEND=noninteractive && apt-get update && \
    apt-get install -y --no-install-recommends /skein.deb && \
    apt-get satisfy -y --no-install-recommends "$(dpkg-deb --field /skein.deb Recommends)" && \
    apt-get clean && rm -rf /skein.deb /var/lib/apt/lists/* && \
    chown skein: /etc/skein
COPY --from=build /source/packaging/docker/skein-* /usr/local/bin/
USER skein
VOLUME /var/lib/skein
# Clients, other nodes, HTTP, and the usual two values of mqtt-port.
EXPOSE 7379 7380 7381 1883 8883
ENTRYPOINT ["skeind", "--config", "/etc/skein/skein.conf"]
