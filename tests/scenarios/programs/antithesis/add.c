// A driver: adds a number to the service, and notes it in /acknowledged. It reports through the library.
#include <arpa/inet.h>
#include <dlfcn.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

static void* library;

static void report(const char* type, const char* message, int condition) {
  char text[300];
  snprintf(text, sizeof text,
           "{\"antithesis_assert\":{\"assert_type\":\"%s\",\"message\":\"%s\",\"hit\":true,"
           "\"must_hit\":true,\"condition\":%s,\"details\":null}}",
           type, message, condition ? "true" : "false");
  ((void (*)(const char*, size_t))dlsym(library, "fuzz_json_data"))(text, strlen(text));
  ((void (*)(void))dlsym(library, "fuzz_flush"))();
}

int main(void) {
  library = dlopen("/usr/lib/libvoidstar.so", RTLD_NOW);
  if (library == NULL) return puts(dlerror());
  const unsigned long number = ((uint64_t(*)(void))dlsym(library, "fuzz_get_random"))();
  const int server = socket(AF_INET, SOCK_STREAM, 0);
  const struct timeval patience = {.tv_sec = 1};
  setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
  setsockopt(server, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
  const struct sockaddr_in address = {
      .sin_family = AF_INET, .sin_port = htons(7000), .sin_addr = {inet_addr("10.0.0.1")}};
  char text[40];
  const int size = snprintf(text, sizeof text, "add %lu\n", number);
  const int is_added = connect(server, (const struct sockaddr*)&address, sizeof address) == 0 &&
                       send(server, text, size, MSG_NOSIGNAL) == size && read(server, text, 1) == 1;
  report("sometimes", "an add succeeds", is_added);
  if (is_added) fprintf(fopen("/acknowledged", "a"), "%lu\n", number);
  usleep(150000);
  return 0;
}
