/* network_faults_line - A simulated network for fault injection, which holds the packets in
 * flight between hosts.
 *
 * A `sky` holds every packet in flight, ordered by arrival time. The rule of each link (one
 * direction between two hosts) determines what happens to a packet. All random choices come
 * from one seed. Not thread-safe. */
#ifndef PROGRAM_NETWORK_FAULTS_LINE_H
#define PROGRAM_NETWORK_FAULTS_LINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { FAULTS_HOSTS_MAX = 16, FAULTS_PACKET_MAX = 2048 };

/* What a link does to packets. All zero: they arrive at once. */
struct faults_rule {
    double delay_ms;  /* each packet */
    double jitter_ms; /* up to so much more, drawn for each packet: they may overtake */
    double loss;      /* chance, 0 to 1 */
    double dup;       /* chance that it arrives twice */
    double rate;      /* bytes a second, 0: as many as come; a queue of half a second */
    double cut;       /* not 0: nothing arrives */
};

struct faults_counts {
    uint64_t packets, delivered, lost, doubled, cut, crowded;
};

struct faults_sky;

/* Hands over a packet that has arrived at `to`, a place of the sky. */
typedef void faults_deliver(void *context, size_t to, const uint8_t *data, size_t size);

/* A sky over places 0 to `places`-1 (at most FAULTS_HOSTS_MAX), all links clear; NULL: no
 * memory. Ends with faults_sky_free. */
struct faults_sky *faults_sky_new(size_t hosts, uint64_t seed);

/* Also forgets the packets in flight. NULL is allowed. */
void faults_sky_free(struct faults_sky *sky);

/* The rule of the link, to be read and changed; both are places of the sky. */
struct faults_rule *faults_rule(struct faults_sky *sky, size_t from, size_t to);

/* A packet sets out at `now_ns`. One that finds no memory is lost. `size` is at most
 * FAULTS_PACKET_MAX. */
void faults_send(struct faults_sky *sky, size_t from, size_t to, const uint8_t *data,
                 size_t size, uint64_t now_ns);

/* Hands over all that has arrived by `now_ns`, in the order of arrival. Returns the nanoseconds
 * until the next arrival, UINT64_MAX when nothing is in flight. A packet in flight on a link
 * that was cut meanwhile is not handed over. */
uint64_t faults_arrivals(struct faults_sky *sky, uint64_t now_ns, faults_deliver *deliver,
                         void *context);

/* What became of all packets up to now. */
struct faults_counts faults_counts(const struct faults_sky *sky);

#endif
