#include <cstdio>
#include <random>

int main() { std::printf("%u\n", std::random_device()()); }
