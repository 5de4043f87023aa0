/**
 * Takhin's additional acknowledge type (ADR 48). It renews a lock, and if that lock then expires or its session
 * closes, the delivery is not counted. Any other acknowledgement ends the exemption. Apache Kafka responds with
 * INVALID_REQUEST.
 */
export const RENEW_EXEMPT = 100;
