using RaftKv.Sim.World;
using Xunit;
using static RaftKv.Parts.Sim.Engine.SmallScenarios;

namespace RaftKv.Parts.Sim.Engine;

/// <summary>Nodes exchange typed messages, and requests with a timeout.</summary>
public sealed class RequestTests
{
    private readonly SimWorld _world = new(seed: 1, new WorldOptions { RecordsTrace = true });
    private readonly SimNode _client;

    public RequestTests()
    {
        _client = _world.AddNode("client", _ => { });
        _client.Start();
    }

    private record Question(int Number);

    private sealed record UrgentQuestion() : Question(0);

    private sealed record Answer(string Text);

    [Fact]
    public void A_message_goes_to_the_handler_of_its_own_type_then_of_a_base_type_then_to_the_general_one()
    {
        List<string> seen = [];
        var server = Start("server", node =>
        {
            node.On<IComparable>((_, message) => seen.Add($"comparable {message}"));
            node.On<string>((from, text) => seen.Add($"{text} from {from}"));
        });
        server.MessageHandler = (_, message) => seen.Add($"other {message.GetType().Name}");

        foreach (var message in new object[] { "text", 7, new UrgentQuestion() })
        {
            _client.Post(() => _client.Send(server, message));
            _world.RunFor(Ms(100));
        }

        Assert.Equal(["text from client", "comparable 7", "other UrgentQuestion"], seen);
    }

    [Theory]
    [InlineData(1, "one")]
    [InlineData(2, null)]
    [InlineData(3, null)]
    public void A_request_gets_its_reply_or_null_after_the_timeout(int number, string? expected)
    {
        var server = Start("server", node => node.Serve<Question>(question => question.Number switch
        {
            1 => new Answer("one"),
            2 => "a reply of another type",
            _ => null,
        }));

        var answer = Await(() => _client.AskAsync<Answer>(server, new Question(number), Ms(300)));

        Assert.Equal(expected, answer?.Text);
        Assert.Equal(expected is null, _world.Now == Ms(300));
        Assert.Equal(number == 2, _world.TraceLines.Any(line => line.EndsWith(
            "ignores the reply: its type is String, and the request waits for Answer", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void A_majority_counts_each_server_once_although_every_message_arrives_twice(int running, bool succeeds)
    {
        _world.Network.SetConditions(new() { Messages = new() { Duplicate = Ratio.One } });
        var servers = _world.AddNodes("server", 3, async (node, _) => node.Serve<Question>(_ => new Answer(node.Name)));
        foreach (var server in servers.Take(running))
            server.Start();

        var answers = Await(() => _client.AskMajorityAsync<Answer>(servers, new UrgentQuestion(), Ms(60_000)));

        Assert.Equal(succeeds ? ["server1", "server2"] : null, answers?.Select(answer => answer.Text).Order());
    }

    [Fact]
    public void A_crash_forgets_handlers_and_the_trace_names_the_missing_one()
    {
        var server = Start("server", node =>
        {
            if (node.Generation == 1)
                node.Serve<Question>(_ => new Answer("old"));
        });
        _world.RunFor(Ms(1));
        server.Crash(isPowerLoss: false);
        server.Start();

        Assert.Null(Await(() => _client.AskAsync<Answer>(server, new Question(1), Ms(300))));
        Assert.Contains(
            _world.TraceLines, line => line.EndsWith("not called Serve<Question>", StringComparison.Ordinal));
    }

    [Fact]
    public void A_crash_forgets_open_requests_and_their_replies_fit_no_new_one()
    {
        var server = Start("server", node => node.Serve<Question>(async question =>
        {
            await Task.Delay(Ms(100), node.Time);
            return new Answer($"{question.Number}");
        }));
        Task? old = null;
        _client.Post(() => old = _client.AskAsync<Answer>(server, new Question(1), Ms(300)));
        _world.RunFor(Ms(50));
        _client.Crash(isPowerLoss: false);
        _client.Start();

        Assert.Equal("2", Await(() => _client.AskAsync<Answer>(server, new Question(2), Ms(300)))?.Text);
        _world.RunFor(Ms(1000));
        Assert.False(old!.IsCompleted);
    }

    [Theory]
    [InlineData("program", "broken")]
    [InlineData("message", "broken")]
    [InlineData("request", "broken")]
    [InlineData("task", "has returned a task as its reply")]
    public void A_mistake_in_a_program_or_a_handler_fails_the_run(string place, string message)
    {
        var server = _world.AddNode("server", (node, _) =>
        {
            node.On<string>((_, _) => BreakAsync("message"));
            node.Serve<Question>(async _ => await BreakAsync("request"));
            node.Serve<Answer>(_ => BreakAsync("no place"));
            return BreakAsync("program");
        });
        server.Start();

        _client.Post(async () =>
        {
            _client.Send(server, "text");
            await _client.AskAsync<string>(server, place == "task" ? new Answer("") : new Question(1), Ms(300));
        });
        _world.RunFor(Ms(1000));

        Assert.Contains(message, _world.Failure?.Cause.Message, StringComparison.Ordinal);

        async Task<string> BreakAsync(string here)
        {
            await Task.Yield();
            return here == place ? throw new InvalidOperationException("broken") : "whole";
        }
    }

    [Fact]
    public void A_handler_cannot_be_set_from_outside_its_process_because_a_crash_would_silently_remove_it() =>
        Assert.Contains(
            "Call On on the loop of client",
            Assert.Throws<InvalidOperationException>(() => _client.On<string>((_, _) => { })).Message,
            StringComparison.Ordinal);

    [Fact]
    public void A_request_cannot_need_more_replies_than_it_has_servers() =>
        Assert.Throws<ArgumentOutOfRangeException>(
            () => { _ = _client.AskAsync<Answer>([_client, _client], "", needed: 2, Ms(1)); });

    private SimNode Start(string name, Action<SimNode> program)
    {
        var node = _world.AddNode(name, async (node, _) => program(node));
        node.Start();
        return node;
    }

    private T Await<T>(Func<Task<T>> ask)
    {
        List<T> results = [];
        _client.Post(async () => results.Add(await ask()));
        _world.RunUntil(() => results.Count > 0, TimeSpan.FromHours(1));
        Assert.Null(_world.Failure);
        return Assert.Single(results);
    }
}
