/** The remedy for a permission that a mirror's source denies. */

/**
 * With `allow.everyone.if.no.acl.found=true`, the first ACL that matches a resource denies all other clients. A
 * resource that denies access is past that point, so a literal ACL on it is safe, but a wider one is not.
 */
export function grantRemedy(
  operations: string,
  resource: string,
  principal = "the mirror's principal",
): string {
  return `grant ${principal} ${operations} on ${resource} by name (a wildcard or prefixed ACL ` +
    "can lock out other clients if the source has allow.everyone.if.no.acl.found=true)";
}
