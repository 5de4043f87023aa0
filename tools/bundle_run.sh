export DENO_NO_UPDATE_CHECK=1
# Deno fails in a directory that it cannot search, as after `sudo -u`. In /proc, a relative path fails
# instead of naming another file.
if [ ! -x "$PWD" ]; then
  echo "takhin: this user cannot access the current directory, so only absolute paths work" >&2
  cd /proc
fi
exec "$home/deno" run @FLAGS@ "$home/dist/main.js" "$@"
