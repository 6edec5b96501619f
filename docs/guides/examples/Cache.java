// A cache of tenants that loads on demand and follows changes. See ../app-config.md.
//
// Each tenant remembers the revision up to which it is complete. One long poll asks for the changes
// after the lowest of these revisions, and advances only the tenants that it has named. So no
// change is lost between a tenant's load and its first poll.
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** Many threads may use one cache. It needs Java 17 and Gson 2.10. */
public final class Cache {
    private static final String ROOT = "tenants/"; // Keys are tenants/NAME/SETTING
    private static final int TENANTS_MAX = 1000;
    private static final Gson JSON = new Gson();

    /** A key, or a change of one. A delete has no value. Text that is not UTF-8 is null, and is left out. */
    private record Row(String key, String value, long revision) {}

    /** A page of a list, or the result of a long poll. */
    private record Reply(long revision, List<Row> keys, List<Row> events, String next) {}

    private static final class Tenant {
        long revision;
        Map<String, String> settings = new HashMap<>(); // Replaced by a change, never modified
    }

    /** An error that another attempt would get too. */
    private static final class Refused extends IOException {
        private static final long serialVersionUID = 1;

        Refused(String message) {
            super(message);
        }
    }

    private final HttpClient client;
    private final List<String> nodes;
    private final String token;
    private final AtomicInteger turn = new AtomicInteger();

    /** The least recently used comes first. The map's monitor also guards the tenants' fields. */
    private final Map<String, Tenant> tenants = new LinkedHashMap<>(16, 0.75f, true);

    /** Takes the nodes as HOST:PORT. The token needs the rights read and watch. */
    public Cache(List<String> nodes, String token, SSLContext tls) {
        this.client = HttpClient.newBuilder().version(HttpClient.Version.HTTP_2).sslContext(tls).build();
        this.nodes = nodes;
        this.token = token;
        var follower = new Thread(this::follow, "tierkv-cache");
        follower.setDaemon(true);
        follower.start();
    }

    /** Returns a tenant's settings, all of one revision. */
    public Map<String, String> get(String name) throws IOException, InterruptedException {
        synchronized (tenants) {
            Tenant cached = tenants.get(name);
            if (cached != null) {
                return Collections.unmodifiableMap(cached.settings);
            }
        }
        Tenant loaded = load(name);
        synchronized (tenants) {
            tenants.putIfAbsent(name, loaded); // Another thread may have been faster
            if (tenants.size() > TENANTS_MAX) {
                tenants.remove(tenants.keySet().iterator().next());
            }
            return Collections.unmodifiableMap(tenants.get(name).settings);
        }
    }

    private Tenant load(String name) throws IOException, InterruptedException {
        if (name.contains("/")) {
            throw new IllegalArgumentException("the tenant " + name + " has a slash");
        }
        String prefix = ROOT + name + "/";
        var tenant = new Tenant();
        for (String query = "prefix=" + URLEncoder.encode(prefix, UTF_8); ; ) {
            Reply page = request("GET", "/key?" + query, "");
            for (Row row : page.keys) {
                if (row.key != null && row.value != null) {
                    tenant.settings.put(row.key.substring(prefix.length()), row.value);
                }
            }
            if (page.next == null) {
                tenant.revision = page.revision;
                return tenant;
            }
            query = "next=" + URLEncoder.encode(page.next, UTF_8);
        }
    }

    private void follow() {
        while (true) {
            try {
                poll();
            } catch (Refused error) { // The changes are gone (410), or a right is: load again on demand
                System.err.println(error);
                synchronized (tenants) {
                    tenants.clear();
                }
            } catch (IOException error) {
                System.err.println(error);
            } catch (InterruptedException stop) {
                return;
            }
        }
    }

    /** A poll waits only a second, so a new tenant soon joins the next one. */
    private void poll() throws IOException, InterruptedException {
        var polled = new HashMap<String, Tenant>();
        var form = new StringBuilder("wait=1s");
        long after = Long.MAX_VALUE;
        synchronized (tenants) {
            polled.putAll(tenants);
            for (var entry : polled.entrySet()) {
                form.append("&prefix=").append(URLEncoder.encode(ROOT + entry.getKey() + "/", UTF_8));
                after = Math.min(after, entry.getValue().revision);
            }
        }
        if (polled.isEmpty()) {
            Thread.sleep(1000);
            return;
        }
        apply(polled, request("POST", "/watch", form + "&after=" + after));
    }

    private void apply(Map<String, Tenant> polled, Reply changes) {
        synchronized (tenants) {
            var copies = new HashMap<Tenant, Map<String, String>>();
            for (Row event : changes.events) {
                if (event.key == null) {
                    continue;
                }
                String[] nameAndSetting = event.key.substring(ROOT.length()).split("/", 2);
                Tenant tenant = polled.get(nameAndSetting[0]);
                if (event.revision <= tenant.revision) {
                    continue; // The load has seen this change
                }
                tenant.settings = copies.computeIfAbsent(tenant, old -> new HashMap<>(old.settings));
                if (event.value != null) {
                    tenant.settings.put(nameAndSetting[1], event.value);
                } else {
                    tenant.settings.remove(nameAndSetting[1]);
                }
            }
            for (Tenant tenant : polled.values()) {
                tenant.revision = Math.max(tenant.revision, changes.revision);
            }
        }
    }

    /** Tries the nodes in turn for 30 seconds. */
    private Reply request(String method, String path, String form) throws IOException, InterruptedException {
        for (Instant deadline = Instant.now().plusSeconds(30); ; Thread.sleep(200)) {
            int node = turn.get();
            try {
                return attempt(method, URI.create("https://" + nodes.get(node) + path), form);
            } catch (IOException error) {
                if (error instanceof Refused || Instant.now().isAfter(deadline)) {
                    throw error;
                }
                turn.compareAndSet(node, (node + 1) % nodes.size());
            }
        }
    }

    private Reply attempt(String method, URI address, String form) throws IOException, InterruptedException {
        var request = HttpRequest.newBuilder(address)
                .method(method, HttpRequest.BodyPublishers.ofString(form))
                .header("Authorization", "Bearer " + token)
                .header("Content-Type", "application/x-www-form-urlencoded")
                .header("tierkv-forward", "true")
                .build();
        // The timeout of a request would cover only the response's headers.
        var pending = client.sendAsync(request, HttpResponse.BodyHandlers.ofString());
        try {
            HttpResponse<String> response = pending.get(10, TimeUnit.SECONDS);
            int status = response.statusCode();
            if (status == 200) {
                return JSON.fromJson(response.body(), Reply.class);
            }
            String message = response.version() + " " + status + ": " + response.body();
            throw status == 429 || status >= 500 ? new IOException(message) : new Refused(message);
        } catch (ExecutionException | TimeoutException error) {
            throw new IOException(error);
        } finally {
            pending.cancel(true);
        }
    }

    /** Returns a TLS context that trusts only the CA in this PEM file. */
    public static SSLContext trusting(String file) throws IOException, GeneralSecurityException {
        var store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        try (var pem = new FileInputStream(file)) {
            store.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(pem));
        }
        var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        var tls = SSLContext.getInstance("TLS");
        tls.init(null, trust.getTrustManagers(), null);
        return tls;
    }

    /** Reads one name per line, and prints that tenant's settings. */
    public static void main(String[] arguments) throws Exception {
        var nodes = List.of(System.getenv("TIERKV_ENDPOINTS").split(","));
        var cache = new Cache(nodes, System.getenv("TIERKV_TOKEN"), trusting(System.getenv("TIERKV_AUTHORITY")));
        var out = new PrintStream(System.out, true, UTF_8);
        for (var names = new Scanner(System.in, UTF_8); names.hasNextLine(); ) {
            out.println(JSON.toJson(cache.get(names.nextLine())));
        }
    }
}
