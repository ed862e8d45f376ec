import java.net.ServerSocket;

/** Doubles the number that its first client sends. */
public class Server {
    public static void main(String[] arguments) throws Exception {
        try (var client = new ServerSocket(8000).accept()) {
            int number = Integer.parseInt(new String(client.getInputStream().readNBytes(2)));
            client.getOutputStream().write(("Java answers " + 2 * number + "\n").getBytes());
        }
    }
}
