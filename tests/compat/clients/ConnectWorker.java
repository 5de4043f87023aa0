import org.apache.kafka.connect.cli.ConnectDistributed;
import org.apache.kafka.connect.runtime.Connect;
import org.apache.kafka.connect.runtime.distributed.DistributedHerder;
import org.eclipse.jetty.util.thread.ShutdownThread;

/**
 * A distributed Kafka Connect worker, like <code>connect-distributed.sh</code>, but without Jetty's
 * shutdown hook. With the hook, Jetty and Connect stop the web server concurrently, and Connect
 * occasionally waits a minute for it.
 *
 * <pre>
 * ConnectWorker PROPERTIES_FILE
 * </pre>
 */
public final class ConnectWorker extends ConnectDistributed {
    private ConnectWorker(String[] args) {
        super(args);
    }

    public static void main(String[] args) {
        new ConnectWorker(args).run();
    }

    @Override
    public void processExtraArgs(Connect<DistributedHerder> connect, String[] extraArgs) {
        Runtime.getRuntime().removeShutdownHook(ShutdownThread.getInstance());
        System.out.println("the worker has started");
    }
}
