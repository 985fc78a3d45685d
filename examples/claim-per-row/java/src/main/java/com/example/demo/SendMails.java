package com.example.demo;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.ConnectException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.*;
import java.time.Duration;
import java.util.Set;
import javax.net.ssl.SSLHandshakeException;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Component;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;

@Component
public class SendMails implements Rows.Job {
    private static final String NAME = "send-mails";
    // With these, the receiver says that it did nothing. A 409 or a 5xx leaves that open.
    private static final Set<Integer> REFUSALS = Set.of(400, 401, 403, 404, 422, 429);

    private final HttpClient http = httpClient();
    private final JdbcTemplate db;
    private final Rows.Settings settings;

    SendMails(JdbcTemplate db, @Value("${mails.time-limit-s:20}") long timeLimitSeconds) {
        // Whether the receiver ignores a second request with the same key.
        boolean takesKeys = true;
        this.settings = new Rows.Settings(NAME, takesKeys, Duration.ofSeconds(timeLimitSeconds));
        this.db = db;
    }

    /** Call this in the transaction of your own change, so that both are stored or neither is. */
    @Transactional(propagation = Propagation.MANDATORY)
    public void add(String id, String payload) {
        var sql = "insert into work_rows (job, key, payload) values (?, ?, ?) on conflict (key) do nothing";
        db.update(sql, NAME, NAME + "/" + id, payload);
    }

    @Override
    public Rows.Settings settings() {
        return settings;
    }

    // Your call goes here. Under `aegis app test`, this sends to the lab's bank.
    // Use no client or proxy that retries. Only 2xx means taken.
    @Override
    public void send(Rows.Row row) throws Exception {
        var id = URLEncoder.encode(row.key().substring(NAME.length() + 1), UTF_8);
        var url = URI.create(System.getenv("AEGIS_JOB_URL") + "/run?item=" + id);
        var request = HttpRequest.newBuilder(url)
                .POST(HttpRequest.BodyPublishers.ofString(row.payload()))
                .header("Idempotency-Key", URLEncoder.encode(row.key(), UTF_8))
                .build();

        try {
            int status = http.send(request, HttpResponse.BodyHandlers.discarding()).statusCode();
            if (REFUSALS.contains(status)) throw new Rows.NotTaken("the receiver answered " + status);
            if (status / 100 != 2) throw new IllegalStateException("the receiver answered " + status);
        } catch (ConnectException | SSLHandshakeException e) {
            throw new Rows.NotTaken("the receiver cannot be reached: " + e);
        }
    }

    // Only the lab's bank needs redirects. Elsewhere, a login page would count as paid.
    private static HttpClient httpClient() {
        if (!"true".equals(System.getenv("FOLLOW_REDIRECTS"))) return HttpClient.newHttpClient();
        return HttpClient.newBuilder().followRedirects(HttpClient.Redirect.NORMAL).build();
    }
}
