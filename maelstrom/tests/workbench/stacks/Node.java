import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.concurrent.Semaphore;

/** A node n0 whose first request holds a lock forever. */
public class Node {
    static final Object lock = new Object();

    static void generate() {
        Semaphore never = new Semaphore(0);
        synchronized (lock) { never.acquireUninterruptibly(); } // waits, holds
    }

    public static void main(String[] arguments) throws IOException {
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
        lines.readLine();
        System.out.println("{\"src\":\"n0\",\"dest\":\"c0\",\"body\":{\"type\":\"init_ok\",\"in_reply_to\":1}}");
        while (lines.readLine() != null) {
            new Thread(Node::generate).start();
        }
    }
}
