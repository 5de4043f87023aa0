/** An application that produces numbered records with kcat, through the chart's client listener. */
import { sleep } from "../support/sleep.ts";
import { POD_DOMAIN, tlsFiles, USERS } from "./fixtures.ts";
import { type Image, IMAGE_USER } from "./image.ts";
import { run } from "./tools.ts";

const RECORD_INTERVAL_MS = 10;
/** kcat reads its input in blocks, so small records would reach the cluster in rare bursts. */
const PADDING = ".".repeat(1000);

export class Load implements AsyncDisposable {
  private readonly producer: Deno.ChildProcess;
  private readonly errors: Promise<string>;
  private readonly writing: Promise<number>;
  private isStopped = false;

  constructor(private readonly image: Image, private readonly topic: string) {
    const [program, ...args] = this.kcat("-P", "-E", "-Xenable.idempotence=true");
    this.producer = new Deno.Command(program, { args, stdin: "piped", stderr: "piped" }).spawn();
    this.errors = new Response(this.producer.stderr).text();
    this.writing = this.write();
  }

  private kcat(...args: string[]): string[] {
    const configs = {
      "security.protocol": "SASL_SSL",
      "sasl.mechanism": "SCRAM-SHA-512",
      "sasl.username": "app",
      "sasl.password": USERS.app,
      "ssl.ca.pem": tlsFiles("unused")["ca.crt"],
    };
    const options = Object.entries(configs).map(([key, value]) => `-X${key}=${value}`);
    const command = ["kcat", "-b", `${POD_DOMAIN}:9092`, "-t", this.topic, ...options, ...args];
    return this.image.wrap({ user: IMAGE_USER, env: {}, mounts: [] }, command);
  }

  private async write(): Promise<number> {
    const writer = this.producer.stdin.getWriter();
    let count = 0;
    while (!this.isStopped) {
      await writer.write(new TextEncoder().encode(`${count++}${PADDING}\n`));
      await sleep(RECORD_INTERVAL_MS);
    }
    await writer.close();
    return count;
  }

  /** Stops producing and returns the number of records. Throws unless all were acknowledged. */
  async finish(): Promise<number> {
    this.isStopped = true;
    const count = await this.writing;
    if (!(await this.producer.status).success) throw new Error(`kcat: ${await this.errors}`);
    return count;
  }

  /** Returns the numbers of all records in the topic, in ascending order. */
  async consume(): Promise<number[]> {
    const lines = (await run(this.kcat("-C", "-e", "-q"))).trim().split("\n");
    return lines.map((line) => parseInt(line)).sort((a, b) => a - b);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.isStopped = true;
    await new Deno.Command("pkill", { args: ["-KILL", "-P", `${this.producer.pid}`] }).output();
    await Promise.allSettled([this.writing, this.producer.status]);
  }
}
