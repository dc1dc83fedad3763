# Two images. docs/simulation.md explains how to run the default one, which has Eddy and Python:
#     docker build -t eddy -f Containerfile .
# The other has this repository's simulated tests, for scripts/shards/kubernetes.yaml:
#     docker build -t glomers-seeds -f Containerfile --target seeds .
# Build with BuildKit or Podman, which skip unused stages. Docker's legacy builder runs `seeds` for the default image too.
FROM docker.io/library/rust:1-slim-trixie AS source
WORKDIR /glomers
COPY . .

FROM source AS seeds
RUN apt-get update && apt-get install --yes --no-install-recommends make && rm -rf /var/lib/apt/lists/*
RUN make sim SEEDS=1

FROM source AS build
RUN cargo build --profile dist --locked -p eddy

FROM docker.io/library/python:3-slim-trixie
COPY --from=build /glomers/target/dist/eddy /usr/local/bin/
WORKDIR /work
ENTRYPOINT ["eddy"]
