/**
 * Static configs for both brokers, so that DescribeConfigs has synonyms to show. The values are
 * close to the defaults but not in canonical form.
 */
export const STATIC_CONFIGS: Readonly<Record<string, string>> = {
  "log.roll.hours": "0169",
  "log.roll.jitter.hours": "+0",
  "log.retention.hours": "+200",
  "log.retention.minutes": "15000",
  "log.index.interval.bytes": "+4097",
  "log.preallocate": "FALSE",
  "log.cleanup.policy": "delete, delete",
  "log.cleaner.min.cleanable.ratio": ".50",
  "log.flush.scheduler.interval.ms": "9000000000000000000",
  "num.io.threads": "08",
  "unclean.leader.election.enable": "False",
};
