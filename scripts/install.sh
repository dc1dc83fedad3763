#!/bin/sh
# Installs Eddy from a release archive. It needs neither root nor Rust.
#
#   EDDY_PREFIX        where to install: the files go to share/eddy, and a link to bin/eddy (default: ~/.local)
#   EDDY_DOWNLOAD_URL  the location of the archives and their checksums, if not that of the release
#
# This file is a template. scripts/archive fills in the next two lines, and the result is part of each release.
version='@VERSION@'
repository='@REPOSITORY@'

set -eu

fail() {
    echo "install.sh: $*" >&2
    exit 1
}

# Prints the Rust target of the archive for this machine.
target() {
    system=$(uname -s)
    processor=$(uname -m)
    # A shell that runs under Rosetta reports an Intel processor.
    if [ "$system" = Darwin ] && [ "$(sysctl -n hw.optional.arm64 2>/dev/null)" = 1 ]; then
        processor=arm64
    fi
    case "$system $processor" in
        'Darwin arm64') echo aarch64-apple-darwin ;;
        'Darwin x86_64') echo x86_64-apple-darwin ;;
        'Linux aarch64' | 'Linux arm64') echo aarch64-unknown-linux-musl ;;
        'Linux x86_64') echo x86_64-unknown-linux-musl ;;
        *) fail "there is no archive for $system on $processor, only for Linux and macOS on x86-64 and arm64" ;;
    esac
}

# download URL FILE
download() {
    curl --fail --location --silent --show-error --connect-timeout 20 --speed-time 60 --output "$2" "$1" ||
        fail "cannot download $1"
}

checksum() {
    if command -v sha256sum >/dev/null; then
        sha256sum <"$1"
    else
        shasum -a 256 <"$1"
    fi | cut -d ' ' -f 1
}

main() {
    [ $# -eq 0 ] || fail "unexpected argument $1: the only options are EDDY_PREFIX and EDDY_DOWNLOAD_URL in the environment"
    case $version in
        @*) fail "this is the installer's template: run the install.sh of a release, or one that scripts/archive wrote" ;;
    esac
    command -v curl >/dev/null || fail "curl is needed to download the archive"
    command -v sha256sum >/dev/null || command -v shasum >/dev/null ||
        fail "sha256sum or shasum is needed to verify the archive"
    name=eddy-$version-$(target)
    url=${EDDY_DOWNLOAD_URL:-$repository/releases/download/v$version}/$name.tar.gz

    prefix=${EDDY_PREFIX:-$HOME/.local}
    mkdir -p "$prefix/bin" "$prefix/share" || fail "cannot install in $prefix: set EDDY_PREFIX to a directory of your own"
    prefix=$(CDPATH='' cd -- "$prefix" && pwd)
    files=$prefix/share/eddy
    link=$prefix/bin/eddy
    if [ -e "$link" ] && [ "$(readlink "$link")" != "$files/eddy" ]; then
        fail "$link exists and is not from this installer: remove it, or set EDDY_PREFIX to another directory"
    fi
    if [ -e "$files" ] && [ ! -f "$files/eddy" ]; then
        fail "$files exists and is not from this installer: remove it, or set EDDY_PREFIX to another directory"
    fi

    # On the same file system as the destination, so that the last step only renames.
    scratch=$(mktemp -d "$prefix/share/.eddy-XXXXXX")
    trap 'rm -rf "$scratch"' EXIT
    trap 'exit 1' HUP INT TERM
    echo "Downloading $url"
    download "$url" "$scratch/archive.tar.gz"
    download "$url.sha256" "$scratch/checksum"
    expected=$(cut -d ' ' -f 1 "$scratch/checksum")
    found=$(checksum "$scratch/archive.tar.gz")
    [ "$found" = "$expected" ] || fail "$url has the SHA-256 checksum $found instead of $expected; nothing was installed"
    tar -xzof "$scratch/archive.tar.gz" -C "$scratch"
    installed=$("$scratch/$name/eddy" --version) || fail "the eddy in $url does not run on this machine; nothing was installed"

    [ ! -e "$files" ] || mv "$files" "$scratch/previous"
    mv "$scratch/$name" "$files"
    # Only eddy goes on the PATH. The solutions beside it have names such as `echo` and `jobs`.
    ln -sf "$files/eddy" "$link"
    echo "Installed $installed as $link"
    case :$PATH: in
        *:"$prefix/bin":*) ;;
        *) printf 'That directory is not on your PATH. Run this line, and add it to ~/.zshrc or ~/.bashrc:\n  export PATH="%s:$PATH"\n' "$prefix/bin" ;;
    esac
    echo 'To begin: eddy new --lang go my-node'
}

# The call comes last, so that a partial download of this script does nothing.
main "$@"
