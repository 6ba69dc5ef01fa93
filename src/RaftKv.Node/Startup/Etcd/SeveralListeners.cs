using System.Net;
using RaftKv.Platform;

namespace RaftKv.Node.Startup;

/// <summary>A network on which a node listens at all its peer URLs, whichever it asks for.</summary>
internal sealed class SeveralListeners(INetwork network, IReadOnlyList<IPEndPoint> endPoints) : INetwork
{
    /// <inheritdoc/>
    public IDisposable Listen(string address, Action<IConnection> accept)
    {
        var all = new Listeners();
        try
        {
            foreach (var endPoint in endPoints)
                all.Add(network.Listen($"{endPoint}", accept));
            return all;
        }
        catch
        {
            all.Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public ValueTask<ConnectResult> ConnectAsync(string address, CancellationToken cancellationToken) =>
        network.ConnectAsync(address, cancellationToken);

    private sealed class Listeners : List<IDisposable>, IDisposable
    {
        public void Dispose() => ForEach(listener => listener.Dispose());
    }
}
