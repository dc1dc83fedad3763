# Two images. scripts/eddy-container builds and runs the default one, which has Eddy, Python and gdb.
# The other has this repository's simulated tests, for scripts/shards/kubernetes.yaml:
#     docker build -t glomers-seeds -f Containerfile --target seeds .

# Both base images must be based on Debian, and the C library of the second must not be older than that of the first.
ARG EDDY_RUST_IMAGE=docker.io/library/rust:1.100-slim-trixie
ARG EDDY_BASE_IMAGE=docker.io/library/python:3-slim-trixie

FROM ${EDDY_RUST_IMAGE} AS build
WORKDIR /glomers
COPY . .
# The virtual machines of Podman and Colima have several cores, but only 2 GiB by default. This build therefore runs one
# compiler for every 2 GiB, and avoids the profile `dist`, which optimizes each crate as one unit.
RUN jobs=$(awk -v cores="$(nproc)" '/^MemTotal:/ { n = int($2 / 2^21 + 0.5); print (n < 1 ? 1 : n > cores ? cores : n) }' /proc/meminfo) && \
    cargo build --release --locked --jobs "$jobs" -p eddy

FROM ${EDDY_BASE_IMAGE} AS eddy
RUN apt-get update && apt-get install --yes --no-install-recommends gdb && rm -rf /var/lib/apt/lists/*
COPY --from=build /glomers/target/release/eddy /usr/local/bin/
WORKDIR /work
ENTRYPOINT ["eddy"]

FROM ${EDDY_RUST_IMAGE} AS seeds
RUN apt-get update && apt-get install --yes --no-install-recommends make && rm -rf /var/lib/apt/lists/*
WORKDIR /glomers
COPY . .
# This compiles all simulated tests, and runs only a short one.
RUN make sim SEEDS=1 FILTER=echoed_values

# Docker's legacy builder runs every stage up to the target, so `seeds` comes after `eddy`. The last stage is the default.
FROM eddy
