using System.Net.Security;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.Logging;
using RaftKv.Rpc;

namespace RaftKv.Etcd.Connections;

/// <summary>
/// The TLS of the etcd port. It logs the certificates that it refuses, and ends a connection whose certificate it would
/// refuse by now. Calls that wait are sent away at once, and the others get one interval to end.
/// </summary>
internal sealed class TlsPort(ILogger log, TimeProvider time)
{
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _shortestInterval = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private readonly ThrottledWarnings _refusals = new(log, time, "The etcd port has refused");
    private readonly ThrottledWarnings _closings = new(log, time, "The etcd port closes the connection from");

    /// <summary>Encrypts the connections of a listener, with new options for each.</summary>
    public void AddTo(ListenOptions listen, Func<SslServerAuthenticationOptions> tls)
    {
        listen.Use(next => connection => LogRefusalAsync(connection, next));
        listen.UseHttps(new TlsHandshakeCallbackOptions
        {
            OnConnection = handshake =>
            {
                var options = tls();
                handshake.Connection.Features.Set(options as CheckedTlsOptions);
                return ValueTask.FromResult(options);
            },
        });
        listen.Use(next => connection => ServeWhileTrustedAsync(connection, next));
    }

    private async Task LogRefusalAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        await next(connection);
        if (connection.Features.Get<CheckedTlsOptions>()?.Problem() is { } problem)
            Warn(_refusals, connection, problem);
    }

    private async Task ServeWhileTrustedAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        if (connection.Features.Get<ITlsConnectionFeature>()?.ClientCertificate is not { } shown)
        {
            await next(connection);
            return;
        }

        // With a program's own options, only the end of the certificate is known.
        DateTimeOffset end = shown.NotAfter;
        var whyRevoked = connection.Features.Get<CheckedTlsOptions>()?.WhyRevoked
            ?? (() => end < time.GetUtcNow() ? "its certificate has expired" : null);
        using var distrust = new CancellationTokenSource();
        connection.Features.Set(new ConnectionTrust(distrust.Token));
        var serving = next(connection);
        string? reason = null;
        while (reason is null && !await EndsWithinAsync(serving, UntilNextCheck(end)))
            reason = whyRevoked();
        if (reason is not null)
        {
            Warn(_closings, connection, reason);
            // The client must know of the close first, or it would open its streams again on this connection.
            connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>().RequestClose();
            await distrust.CancelAsync();
            if (!await EndsWithinAsync(serving, _interval))
                connection.Abort(new ConnectionAbortedException(reason));
        }

        await serving;
    }

    private TimeSpan UntilNextCheck(DateTimeOffset end) =>
        new(Math.Clamp((end - time.GetUtcNow()).Ticks, _shortestInterval.Ticks, _interval.Ticks));

    private async Task<bool> EndsWithinAsync(Task serving, TimeSpan wait)
    {
        using var timer = new CancellationTokenSource();
        await Task.WhenAny(serving, Task.Delay(wait, time, timer.Token));
        await timer.CancelAsync();
        return serving.IsCompleted;
    }

    private void Warn(ThrottledWarnings warnings, ConnectionContext connection, string reason)
    {
        lock (_gate)
            warnings.Add($"{connection.RemoteEndPoint}", reason);
    }
}
