import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayInputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Clock;
import java.time.Instant;
import java.time.ZoneOffset;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4HttpSigner;
import software.amazon.awssdk.identity.spi.AwsCredentialsIdentity;
import software.amazon.awssdk.identity.spi.AwsSessionCredentialsIdentity;

/** Prints the AWS SDK's Authorization header for each request of a JSON array on standard input. It sends nothing. */
public class SdkSigner {
  public static void main(String[] args) throws Exception {
    for (JsonNode json : new ObjectMapper().readTree(System.in)) {
      SdkHttpRequest.Builder request = SdkHttpRequest.builder()
          .method(SdkHttpMethod.fromValue(json.get("method").asText()))
          .uri(URI.create(json.get("url").asText()));
      json.get("headers").properties().forEach(each -> request.putHeader(each.getKey(), each.getValue().asText()));
      String id = json.get("id").asText();
      String secret = json.get("secret").asText();
      String token = json.get("token").asText();
      AwsCredentialsIdentity identity = token.isEmpty()
          ? AwsCredentialsIdentity.create(id, secret)
          : AwsSessionCredentialsIdentity.create(id, secret, token);
      byte[] body = json.get("body").asText().getBytes(StandardCharsets.UTF_8);
      Clock clock = Clock.fixed(Instant.ofEpochMilli(json.get("nowMs").asLong()), ZoneOffset.UTC);
      SdkHttpRequest signed = AwsV4HttpSigner.create().sign(builder -> builder
          .identity(identity)
          .request(request.build())
          .payload(() -> new ByteArrayInputStream(body))
          .putProperty(AwsV4HttpSigner.SERVICE_SIGNING_NAME, json.get("service").asText())
          .putProperty(AwsV4HttpSigner.REGION_NAME, json.get("region").asText())
          .putProperty(AwsV4HttpSigner.SIGNING_CLOCK, clock)).request();
      System.out.println(signed.firstMatchingHeader("Authorization").orElseThrow());
    }
  }
}
