# The configuration of the OCI image.
{
  $created,
  $architecture,
  os: "linux",
  config: {
    User: "999:999",
    Entrypoint: ["/usr/bin/tierkvd"],
    # Only the default of data-dir: TIERKV_DATA_DIR would override a settings file.
    Env: ["PATH=/usr/bin", "STATE_DIRECTORY=/data"],
    ExposedPorts: {"8089/tcp": {}, "8091/tcp": {}},
    Labels: {
      "org.opencontainers.image.title": "TierKV",
      "org.opencontainers.image.description": "A replicated key-value server with tiered storage",
      "org.opencontainers.image.version": $version
    }
  },
  rootfs: {type: "layers", diff_ids: ["sha256:\($layer)"]},
  history: [{$created, created_by: "deploy/package"}]
}
