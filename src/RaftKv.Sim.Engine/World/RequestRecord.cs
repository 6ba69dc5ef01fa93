namespace RaftKv.Sim.World;

/// <summary>Remembers which types of requests the nodes of a run get and serve, and which replies they get.</summary>
/// <remarks>A protocol has few types, so searching a list is faster than hashing.</remarks>
internal sealed class RequestRecord
{
    private readonly List<Server> _servers = [];
    private readonly List<Exchange> _exchanges = [];

    /// <summary>The types of requests that need no answer.</summary>
    public List<Type> Unanswered { get; } = [];

    public void NoteHandler(SimNode node, Type request) => Add(ServerOf(node).Served, request);

    public void NoteRequest(SimNode node, object request) => Add(ServerOf(node).Arrived, request.GetType());

    /// <summary>Notes a message without a reply.</summary>
    public void NoteMessage(SimNode node, object message, bool isHandled) =>
        Add(isHandled ? ServerOf(node).Handled : ServerOf(node).Ignored, message.GetType());

    public void NoteReply(object request, Type wanted, object reply) =>
        Add(ExchangeOf(request.GetType(), wanted).Replies, reply.GetType());

    /// <summary>
    /// A single run cannot judge these: a server that restarts has no handler for a moment, and a refusal may be a
    /// reply of another type.
    /// </summary>
    public IEnumerable<Expectation> Expectations()
    {
        foreach (var (node, arrived, served, handled, ignored) in _servers)
        {
            // A node may ignore messages on purpose, but hardly those whose requests it serves.
            foreach (var message in handled.Union(ignored).Where(Counts).Where(served.Contains))
            {
                yield return new($"{node} handles {message.Name}", handled.Contains(message) ? null
                    : $"it gets that message from Send, but has only Serve<{message.Name}>, which answers AskAsync. "
                        + Excuse(message));
            }

            foreach (var request in arrived.Where(Counts))
            {
                yield return new($"{node} serves {request.Name}", served.Exists(request.IsAssignableTo) ? null
                    : $"it gets that request, but never calls Serve<{request.Name}>. {Excuse(request)}");
            }
        }

        foreach (var message in _servers.SelectMany(each => each.Handled.Concat(each.Ignored)).Distinct().Where(Counts))
        {
            var problem = _servers.Exists(server => server.Handled.Contains(message)) ? null
                : $"{message.Name} is sent, but no node has On<{message.Name}>. {Excuse(message)}";
            yield return new($"some node handles {message.Name}", problem) { IsAdvice = true };
        }

        foreach (var (request, wanted, replies) in _exchanges.Where(exchange => Counts(exchange.Request)))
        {
            var fits = replies.Exists(wanted.IsAssignableFrom);
            yield return new($"a reply to {request.Name} has the type {wanted.Name}", fits ? null
                : $"its handler returns {replies[0].Name}, which the asking node ignores. {Excuse(request)}");
        }
    }

    private static string Excuse(Type request) => $"If you mean that, call run.AllowUnanswered<{request.Name}>().";

    private static void Add(List<Type> types, Type type)
    {
        foreach (var known in types)
        {
            if (known == type)
                return;
        }

        types.Add(type);
    }

    private bool Counts(Type request) => !Unanswered.Exists(request.IsAssignableTo);

    private Server ServerOf(SimNode node)
    {
        foreach (var server in _servers)
        {
            if (server.Node == node)
                return server;
        }

        _servers.Add(new(node, [], [], [], []));
        return _servers[^1];
    }

    private Exchange ExchangeOf(Type request, Type wanted)
    {
        foreach (var exchange in _exchanges)
        {
            if (exchange.Request == request && exchange.Wanted == wanted)
                return exchange;
        }

        _exchanges.Add(new(request, wanted, []));
        return _exchanges[^1];
    }

    private sealed record Server(
        SimNode Node, List<Type> Arrived, List<Type> Served, List<Type> Handled, List<Type> Ignored);

    private sealed record Exchange(Type Request, Type Wanted, List<Type> Replies);
}
