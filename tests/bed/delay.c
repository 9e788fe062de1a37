// Delays and drops the IP packets of a TUN device, for kernels without netem. Packets between two
// addresses keep their order.
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

// Size of an IPv4 header, and where it has the last bytes of the source and the destination.
enum { HEADER_SIZE = 20, SOURCE = 15, DESTINATION = 19 };

struct packet {
  struct packet *next;
  double due;
  ssize_t size;
  unsigned char bytes[2048];
};

// The delayed packets, the earliest first.
static struct packet *queue;

// When the latest packet from a source to a destination is due.
static double last_due[256][256];

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

static void enqueue(const struct packet *received, double delay) {
  struct packet *packet = malloc(sizeof *packet), **place = &queue;
  if (!packet) abort();
  *packet = *received;
  double *last = &last_due[packet->bytes[SOURCE]][packet->bytes[DESTINATION]], due = now() + delay;
  packet->due = *last = due > *last ? due : *last;
  while (*place && (*place)->due <= packet->due) place = &(*place)->next;
  packet->next = *place;
  *place = packet;
}

static void send_due_packets(int device) {
  while (queue && queue->due <= now()) {
    struct packet *first = queue;
    if (write(device, first->bytes, first->size) < 0) perror("delay");
    queue = first->next;
    free(first);
  }
}

// Waits until a packet arrives or is due.
static void await_work(int device) {
  double pause = queue ? queue->due - now() : 1;
  if (pause < 0) pause = 0;
  struct timespec limit = {.tv_sec = pause, .tv_nsec = (pause - (time_t)pause) * 1e9};
  ppoll(&(struct pollfd){.fd = device, .events = POLLIN}, 1, &limit, NULL);
}

int main(int count, char **arguments) {
  if (count != 5) {
    fputs("usage: delay DEVICE MIN_MS MAX_MS LOSS_PERCENT\n", stderr);
    return 2;
  }
  double least = atof(arguments[2]) / 1e3, most = atof(arguments[3]) / 1e3;
  double loss = atof(arguments[4]) / 100;
  struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
  strncpy(request.ifr_name, arguments[1], IFNAMSIZ - 1);
  int device = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (device < 0 || ioctl(device, TUNSETIFF, &request) < 0) {
    perror("delay");
    return 1;
  }
  srand48(time(NULL));
  for (;;) {
    struct packet packet;
    await_work(device);
    while ((packet.size = read(device, packet.bytes, sizeof packet.bytes)) >= HEADER_SIZE) {
      if (drand48() >= loss) enqueue(&packet, least + (most - least) * drand48());
    }
    send_due_packets(device);
  }
}
