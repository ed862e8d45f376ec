// Runs a loop until it is compiled, and prints hashes and times from two threads, after a collection and a fault.
public class Short extends Thread {
    public void run() {
        long sum = 0;
        for (int turn = 1; turn <= 30_000; turn++) {
            try {
                sum += (turn < 30_000 ? new byte[200] : null).hashCode();
            } catch (NullPointerException expected) {
                System.out.println(sum);
            }
            if (turn % 5_000 == 0) Thread.yield();
        }
        System.out.println(System.nanoTime());
    }

    public static void main(String[] arguments) {
        new Short().start();
        new Short().run();
    }
}
