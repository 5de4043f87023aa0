/** Turns the broker's authorization errors into instructions. */
import { KafkaError } from "../../../protocol/errors.ts";

function requiredAcls({ errorName }: KafkaError, applicationId: string): string | null {
  const prefix = `with the prefix ${applicationId}-`;
  switch (errorName) {
    case "TOPIC_AUTHORIZATION_FAILED":
      return "Read and DescribeConfigs on its source topics, Write on its " +
        `output topics, and Create, Read, Write, Delete and DescribeConfigs on the topics ${prefix}`;
    case "GROUP_AUTHORIZATION_FAILED":
      return `Read on group ${applicationId}, and Delete to reset it`;
    case "TRANSACTIONAL_ID_AUTHORIZATION_FAILED":
      return `Write on the transactional IDs ${prefix}`;
    default:
      return null;
  }
}

/** Adds the required ACLs to an authorization error, and returns other errors unchanged. */
export function explainDenied(error: unknown, applicationId: string): unknown {
  if (!(error instanceof KafkaError)) return error;
  const acls = requiredAcls(error, applicationId);
  if (acls === null || error.message.includes(acls)) return error;
  const reason = error.message.replace(/\.$/, "");
  return new KafkaError(error.errorName, `${reason}. The application needs these ACLs: ${acls}.`);
}
