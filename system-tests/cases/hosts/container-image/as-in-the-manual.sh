# Runs the manual's command as the user 1000, with these further options.
set -eu
docker load --input image.tar
docker save -o images.tar redis:7
chown -R 1000:1000 .
chgrp 1000 "${DOCKER_HOST#unix://}"
line=$(grep '^docker run ' "$ROOT/docs/manual/install.md")
# The user may be unable to reach the client in the checkout.
cp "$(command -v docker)" /run/docker-client
exec setpriv --reuid 1000 --regid 1000 --clear-groups env DOCKER_CONFIG=/nonexistent sh -c "/run/docker-client ${line#docker} $*"
