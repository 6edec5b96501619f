base: &base
  port: 5432
  tls: true
db:
  <<: *base
  city: "Zürich"
  zones:
    - a
    - true
banner: |
  one
  two
