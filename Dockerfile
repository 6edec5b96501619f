# The image of deploy/package, built from this checkout: docker build -t localhost/tierkv:0.10.0 .
FROM gcc:16 AS build
# Debian's CMake is too old.
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
RUN micromamba create -y -p /opt/cmake -c conda-forge cmake=4.4 && ln -s /opt/cmake/bin/cmake /usr/local/bin
WORKDIR /src
COPY deploy/install deploy/packages deploy/
RUN deploy/install build package
COPY . .
RUN deploy/package --output /out image
WORKDIR /out
RUN tar -xf tierkv-*.oci.tar && mkdir root empty && \
    tar -xpf "$(jq -r '.[0].Layers[0]' manifest.json)" -C root --exclude=./data --exclude=./cold

# The same settings as in deploy/packaging/image.jq.
FROM scratch
COPY --from=build /out/root /
COPY --from=build --chown=999:999 /out/empty /data
COPY --from=build --chown=999:999 /out/empty /cold
LABEL org.opencontainers.image.title="TierKV"
LABEL org.opencontainers.image.description="A replicated key-value server with tiered storage"
LABEL org.opencontainers.image.version="0.10.0"
ENV PATH=/usr/bin
ENV STATE_DIRECTORY=/data
EXPOSE 8089/tcp
EXPOSE 8091/tcp
USER 999:999
ENTRYPOINT ["/usr/bin/tierkvd"]
