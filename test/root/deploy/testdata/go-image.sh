# go-image.sh SOURCE BASE.tar OUT.tar runs on the host, in an empty folder. It adds Go to the base, with the modules
# and the cached packages that the Dockerfile needs. It adds no more, because the guest imports an image slowly.
set -euo pipefail
source=$1 base=$2 out=$3
export CGO_ENABLED=0 GOFLAGS='-buildvcs=false -trimpath -gcflags=all=-dwarf=false'
goroot=$(go env GOROOT) modules=$(go env GOMODCACHE) cache=$(go env GOCACHE)

list_packages() {
  go -C "$source" list -deps "$@" ./cmd/weir
  go -C "$source/packaging" list -deps "$@" . ./probe
}

list_sources() {
  list_packages -f '{{$dir := .Dir}}
    {{- range .GoFiles}}{{printf "%s/%s\n" $dir .}}{{end}}{{range .EmbedFiles}}{{printf "%s/%s\n" $dir .}}{{end}}
    {{- range .SFiles}}{{printf "%s/%s\n" $dir .}}{{end}}{{range .HFiles}}{{printf "%s/%s\n" $dir .}}{{end}}'
  list_packages -f '{{with .Module}}{{if not .Main}}{{printf "%s\t%s" .Dir .GoMod}}{{end}}{{end}}' | sort -u |
    while IFS=$'\t' read -r dir mod; do
      find "$dir" -type f \( -iname 'licen[cs]e*' -o -iname 'copying*' -o -name go.mod \) ! -name '*.go'
      printf '%s\n' "$mod" "${mod%.mod}.ziphash"
    done
  printf '%s\n' "$goroot"/{VERSION,LICENSE,go.env,bin/go,src/go.mod,src/vendor/modules.txt,pkg/include/*}
  printf '%s\n' "$goroot"/pkg/tool/*/{asm,compile,link}
}

# Go prints each key that it looks up in its cache. The third word of a key's file names the cached result.
list_cached() {
  GODEBUG=gocachehash=1 list_packages -export > /dev/null 2> hashes || { grep -v ^HASH hashes >&2; return 1; }
  grep -E '^HASH(\[build | subkey )' hashes | grep -oE '[0-9a-f]{64}$' | sort -u | while read -r key; do
    entry=$cache/${key:0:2}/$key-a
    if [ -e "$entry" ]; then
      read -r _ _ result _ < "$entry"
      printf '%s\n' "$entry" "$cache/${result:0:2}/$result-d"
    fi
  done
}

# append FROM TO adds the listed files below FROM to the image, below TO.
append() {
  awk -v from="$1/" 'index($0, from) == 1 { print substr($0, length(from) + 1) }' files | sort -u |
    tar -rhf "$out" --hard-dereference -C "$1" --transform "s|^|$2/|" -T -
}

list_sources > files
list_cached >> files
cp "$base" "$out"
append "$goroot" usr/local/go
append "$modules" root/go/pkg/mod
append "$cache" root/.cache/go-build
