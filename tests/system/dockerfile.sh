#!/usr/bin/env bash
# The Dockerfile and the one that scripts/dist writes keep to the rules of Docker's legacy builder, and make the same image. Stubs stand
# in for the compilers, so this takes seconds. image.sh runs the real image.
# shellcheck source=common.sh
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need python3 python3

# The variables that only BuildKit and Buildah set.
automatic='\b(BUILD|TARGET)(PLATFORM|OS|ARCH|VARIANT)\b'
declare -A architectures=([x86_64]=amd64 [aarch64]=arm64)
native=$(uname -m)
case $native in
x86_64) foreign=aarch64 ;;
aarch64) foreign=x86_64 ;;
*) skip "there is no image for $native" ;;
esac

# Expands a word of a Dockerfile, whose syntax for variables is that of the shell, with only the given variables.
expand() { env -i "${@:2}" bash -c "echo \"$1\""; }

check_legacy_rules() {
    local file=$1 processor platform defaults
    mapfile -t defaults < <(sed -nE -e '/^FROM /q' -e 's/"//g' -e 's/^ARG (.*=)/\1/p' "$file")
    ! grep -E '^RUN +--|^(RUN|COPY|ADD) .*<<' "$file" || fail "the legacy builder has no heredocs, and no flags for RUN"
    ! grep -E '^(COPY|ADD) ' "$file" | grep -oE ' --[a-z-]+' | grep -vxE ' --(from|chown)' \
        || fail "the legacy builder lacks these flags of COPY"
    for processor in "" "$foreign"; do
        while read -r platform; do
            [[ $(expand "$platform" "${defaults[@]}" "PROCESSOR=$processor") =~ ^linux(/[a-z0-9_]+)?$ ]] \
                || fail "the legacy builder cannot parse --platform=$platform"
        done < <(sed -nE 's/^FROM --platform=([^ ]*) .*/\1/p' "$file")
    done
}

# Writes a shell script that stands in for a program.
stub() { printf '#!/bin/sh\n%s\n' "$2" >"$1" && chmod +x "$1"; }

check_legacy_rules "$root/Dockerfile"
sed '/^COPY \. \.$/q' "$root/Dockerfile" | grep -qx 'RUN bash scripts/license-tool' \
    || fail "each change to the source would compile the license tool again"
rust_image=$(sed -nE 's/^FROM .* ([^ ]+) AS build$/\1/p' "$root/Dockerfile")
rust_version=$(sed -nE 's/^rust-version = "(.*)"/\1/p' "$root/Cargo.toml")
[[ $rust_image == */rust:"$rust_version"-* ]] || fail "the Dockerfile does not build with Rust $rust_version"

# Git for Windows converts line endings by default, and bash refuses CRLF.
checkout=$work/checkout
git -C "$root" ls-files -z >"$work/tracked" || skip "this is not a git checkout"
! git -C "$root" check-attr eol -- Dockerfile .dockerignore .ci/install scripts/{dist,license-tool,licenses,web,wheel} | grep -v ': lf$' \
    || fail "these files get CRLF on Windows"

# A checkout with one commit, and with what earlier builds leave behind.
mkdir "$checkout"
tar --create --directory "$root" --null --files-from "$work/tracked" --ignore-failed-read | tar --extract --directory "$checkout"
(cd "$checkout" && find . ! -type d | sort) >"$work/sources"
git -C "$checkout" init --quiet
git -C "$checkout" -c user.name=test -c user.email=test@example.org -c commit.gpgsign=false commit --quiet --allow-empty --message test
commit=$(git -C "$checkout" rev-parse HEAD)
mkdir -p "$checkout"/{target,fuzz/target}
touch "$checkout"/{target,fuzz/target}/large

# The "program" prints its processor, and the commit that scenario/build.rs would find.
base=$work/base
mkdir -p "$base"/{stubs,tmp,usr}
for name in apt-get make rustup {x86_64,aarch64}-linux-gnu-gcc; do stub "$base/stubs/$name" true; done
stub "$base/stubs/cargo" "$(
    cat <<'END'
case $* in *web/bundle*) touch dist/web/rumormill_bg.wasm ;; esac
target=$(echo "$*" | grep -oE '[a-z0-9_]+-unknown-linux-musl') || exit 0
mkdir -p "target/$target/dist"
commit=${RUMORMILL_COMMIT-$(git --git-dir=.git rev-parse --verify HEAD 2>/dev/null)}
printf '#!/bin/sh\necho %s %s\n' "${target%%-*}" "${commit:-unknown}" >"target/$target/dist/rumormill"
chmod +x "target/$target/dist/rumormill"
END
)"
stub "$checkout/scripts/licenses" 'mkdir dist/licenses && cp LICENSE-* dist/licenses && touch dist/licenses/NOTICES-crates.txt'

(umask 077 && RUMORMILL_COMMIT=$commit PATH=$base/stubs:$PATH "$checkout/scripts/dist" >/dev/null) || fail "scripts/dist fails"
check_legacy_rules "$checkout/dist/Dockerfile"
! grep -E '^RUN|--from|rust' "$checkout/dist/Dockerfile" || fail "the image of scripts/dist needs more than its files"

if [ "$(id -u)" -ne 0 ] || ! unshare --mount --net true; then
    skip_part "building the images needs root and namespaces"
    exit
fi
need buildah buildah
export BUILDAH_ISOLATION=chroot
buildah=(buildah --storage-driver vfs --root "$work/storage" --runroot "$work/run")

# In place of the Rust image: the stubs, and this machine's /usr.
for name in bin lib lib64 sbin; do ln -s "usr/$name" "$base/$name"; done
printf 'FROM scratch\nCOPY . /\nENV PATH=/stubs:/usr/bin\n' >"$work/base.Dockerfile"
[ -x /usr/bin/python3 ] || install_packages python3

# Builds an image without a network, and sets `files` to its root directory.
build() {
    local tag=$1
    shift
    unshare --net "${buildah[@]}" build --pull-never --volume /usr:/usr:ro --tag "$tag" "$@" >"$work/build.log" 2>&1 \
        || fail "the image does not build with $*: $(cat "$work/build.log")"
    label=$("${buildah[@]}" inspect --type image --format '{{.OCIv1.Architecture}}' "$tag")
    files=$("${buildah[@]}" mount "$("${buildah[@]}" from --pull-never --arch "$label" "$tag")")
}

check_image() {
    local processor=$1 commit=$2 printed
    shift 2
    build image "$@"
    printed=$(sh "$files/rumormill")
    [ "$printed" = "$processor $commit" ] || fail "the image for $* has the binary for $printed"
    [ "$label" = "${architectures[$processor]}" ] || fail "the image for $* is labeled $label"
    [ "$(readlink "$files/usr/local/bin/rumormill")" = /rumormill ] || fail "the image for $* has no rumormill on its PATH"
    [[ $(describe_image) == *'LANG=C.UTF-8 TERM=xterm-256color'* ]] || fail "the image for $* draws its dashboard in ASCII"
    [ -z "$(find "$files"/{rumormill,web,licenses} ! -perm -o=r)" ] || fail "the user cannot read the image for $*"
}

describe_image() {
    (cd "$files" && find . -mindepth 1 -printf '%p %y %U:%G\n' | sort)
    "${buildah[@]}" inspect --type image --format '{{.OCIv1.Config}}' image
}

build "$rust_image" --file "$work/base.Dockerfile" "$base"

printf 'FROM scratch\nCOPY . /\n' >"$work/context.Dockerfile"
build context --file "$work/context.Dockerfile" "$checkout"
(cd "$files" && find . ! -type d ! -path ./.git/HEAD ! -path './.git/refs/*' | sort) | diff "$work/sources" - \
    || fail "the build context must have all sources, and nothing else"
# Each build copies the context, and the stubs don't read these.
rm -rf "${checkout:?}"/{docs,node,scenario,src,tests,ui}

for context in "$checkout" "$checkout/dist"; do
    # Under other names, these variables are as empty as in the legacy builder.
    sed -E "s/$automatic/NO_&/g" "$context/Dockerfile" >"$work/legacy.Dockerfile"
    check_image "$native" "$commit" --file "$work/legacy.Dockerfile" "$context"
    describe_image >"$work/${context##*/}.txt"
    # BuildKit sets BUILDPLATFORM by itself, and Buildah 1.28 doesn't.
    check_image "$foreign" "$commit" --platform "linux/${architectures[$foreign]}" \
        --build-arg "BUILDPLATFORM=linux/${architectures[$native]}" "$context"
    check_image "$foreign" "$commit" --build-arg "PROCESSOR=$foreign" "$context"
done
diff "$work"/{checkout,dist}.txt || fail "the image of scripts/dist differs from the one that is built from source"

check_image "$native" "$commit" --build-arg "BASE=$rust_image" "$checkout/dist"
[ -d "$files/stubs" ] || fail "BASE does not choose the base image"

# As from a ZIP file.
rm -rf "$checkout/.git"
chmod -x "$checkout/scripts/dist"
check_image "$native" abcd1234 --build-arg RUMORMILL_COMMIT=abcd1234 "$checkout"
echo "both Dockerfiles make the same image"
