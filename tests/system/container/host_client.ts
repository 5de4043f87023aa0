/** Publishes a port of the sandbox on localhost, produces through it, and prints what a group consumes. */
import { Kafka, logLevel } from "kafkajs";
import { once } from "node:events";
import { connect, createServer } from "node:net";

const [hostPort, address, port] = Deno.args;

const proxy = createServer((socket) => socket.pipe(connect(Number(port), address)).pipe(socket));
await once(proxy.listen(Number(hostPort), "127.0.0.1"), "listening");
const kafka = new Kafka({ brokers: [`localhost:${hostPort}`], logLevel: logLevel.NOTHING });
const producer = kafka.producer();
await producer.connect();
await producer.send({ topic: "orders", messages: [{ value: "hello" }] });
const consumer = kafka.consumer({ groupId: "billing" });
await consumer.subscribe({ topic: "orders", fromBeginning: true });
await consumer.run({
  eachMessage({ message }) {
    console.log(String(message.value));
    Deno.exit(0);
  },
});
