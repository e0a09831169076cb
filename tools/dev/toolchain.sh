# shellcheck shell=bash
# The tools of the scripts that build Tally. Source this file before you run cmake or ctest.
#
# Debian's CMake is too old, so tools/dev/install unpacks this one from PyPI. It is not on the system's PATH, where it would
# replace the CMake of other projects.
cmake_version=4.4.5
cmake_folder=/usr/local/lib/tally/cmake-$cmake_version
PATH=$cmake_folder/bin:$PATH

# Install and select the tools of a release. They determine its bytes, whatever else is installed. The compiler's
# libraries are embedded, and only Debian's have notices and sources.
use_release_tools() {
    PATH=$cmake_folder/bin:/usr/bin:$PATH
    export CC=clang-22 CXX=clang++-22 CLANG_NO_DEFAULT_CONFIG=1 # a configuration file can select other libraries
    "$(dirname "${BASH_SOURCE[0]}")/install" --release "$@" >&2
}
