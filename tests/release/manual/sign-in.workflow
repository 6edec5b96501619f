# Users and sign-in. The issuer's keys are copied, so no node fetches any.

$ auth_enable
exit 0
$ export TIERKV_TOKEN_FILE=root.token; id_token > keys.json && tierkv issuer set ci --url https://ci.example --audience tierkv --keys keys.json && \
    tierkv role add shop-ci && tierkv role grant shop-ci read,write,watch --prefix shop/ && tierkv role trust shop-ci --issuer ci --claim sub=repo:shop && \
    echo secret | tierkv issuer set corp --url https://id.example --client-id tierkv --client-secret-stdin --name-claim email --scope groups && \
    tierkv issuer list && tierkv role show shop-ci
exit 0
output ci
output   url            https://ci.example
output   audience       tierkv
output   keys           1 stored
output   role           shop-ci --claim sub=repo:shop
output corp
output   url            https://id.example
output   client-id      tierkv
output   name-claim     email
output   scope          groups
output   client-secret  yes
output   keys           fetched
output shop-ci  read,write,watch       --prefix shop/
output shop-ci  trust                  --issuer ci --claim sub=repo:shop

# A job signs in by an option, a variable or standard input, or shares one session.
$ id_token '{"sub":"repo:shop"}' > job.jwt && echo 'port: 8080' > web.yaml && tierkv --id-token-file job.jwt import web.yaml --into shop/web/ && \
    TIERKV_ID_TOKEN_FILE=job.jwt tierkv get shop/web/port && echo && tierkv --id-token-file - whoami < job.jwt
exit 0
output 1 key, revision N
output 8080
output user     ci:repo:shop
output by       ID token
output roles    shop-ci
output issuer   ci
output checked  yes
$ tierkv login --id-token-file job.jwt > job.token && TIERKV_TOKEN=$(<job.token) tierkv history shop/web/port | grep -o ci:repo:shop && \
    curl -sf -H "X-Consul-Token: $(<job.token)" "$node/v1/kv/shop/web/port?raw"
exit 0
output ci:repo:shop
output 8080

# A token overrides an ID token.
$ TIERKV_TOKEN_FILE=root.token TIERKV_ID_TOKEN_FILE=job.jwt tierkv --json whoami | jq -c '{user, roles}'
exit 0
output {"user":"root","roles":["root"]}

# Signing out, and the end of a trust.
$ tierkv --token-file job.token logout && tierkv --token-file job.token whoami; echo $?; tierkv login --id-token-file job.jwt > job.token
exit 0
output 4
$ tierkv --token-file root.token role distrust shop-ci --issuer ci --claim sub=repo:shop && tierkv --token-file job.token whoami; echo $?; \
    tierkv login --id-token-file job.jwt
exit 4
output 4

# Each kind of grant.
$ export TIERKV_TOKEN_FILE=root.token; tierkv role add all monitor && tierkv role grant all read --exact a && tierkv role grant all read --from b --to d && \
    tierkv role grant all read --service web && tierkv role grant all write --service-prefix db --force && tierkv role show all
exit 0
output all  monitor
output all  read                   --exact a
output all  read                   --from b --to d
output all  write                  --service-prefix db
output all  read                   --service web
