# From the top of the repository: docker build -f packaging/docker/Dockerfile -t skein .
FROM debian:13-slim AS build
COPY . /source
RUN /source/script/package --out /package

FROM debian:13-slim
COPY --from=build /package /package
RUN apt-get update && apt-get install -y --no-install-recommends /package/skein_*.deb && rm -rf /package /var/lib/apt/lists/*
USER skein
VOLUME /var/lib/skein
EXPOSE 7379 7380 7381
ENTRYPOINT ["skeind", "--config", "/etc/skein/skein.conf"]
