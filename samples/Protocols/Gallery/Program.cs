using RaftKv.Sim;
using Samples;

if (args is not [var name, "correct" or "mistake", .. var command] || !Protocols.All.TryGetValue(name, out var create))
{
    Console.Error.WriteLine("Name a protocol, then 'correct' or 'mistake', and then a command, such as 'sweep'.");
    Console.Error.WriteLine($"The protocols are: {string.Join(", ", Protocols.All.Keys)}.");
    return 2;
}

var test = new ScenarioTest(create(args[1] == "mistake"))
{
    CommandPrefix = $"dotnet run --project samples/Protocols/Gallery -- {name} {args[1]}",
};
return test.RunCommandLine(command);
