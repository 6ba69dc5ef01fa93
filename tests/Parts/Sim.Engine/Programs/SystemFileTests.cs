using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Programs;
using Xunit;

namespace RaftKv.Parts.Sim.Engine.Programs;

/// <summary>The file that describes several services, and the configuration that they get.</summary>
public sealed class SystemFileTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public SystemFileTests() => File.WriteAllText(_directory.File("A.dll"), "");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Each_host_gets_the_addresses_of_all_services_and_its_own_variables()
    {
        var options = Read("""
            { "services": [
                { "name": "db", "kind": "postgres", "port": 6000 }, // a comment
                { "name": "web", "program": "A.dll", "copies": 2, "port": 81, "environment": { "Me": "{i}/{n}" } },
                { "name": "job", "program": "A.dll", "environment": { "connectionstrings__DB": 5 } },
            ] }
            """);
        var web = Variables.Of(options, options.Services[1], 2);
        Assert.Equal("2/2", web["Me"]);
        Assert.Equal("http://*:81", web["ASPNETCORE_URLS"]);
        Assert.Equal("http://web2:81", web["services__web__http__1"]);
        Assert.Equal("http://job:80", web["services__job__http__0"]);
        Assert.StartsWith("Host=db;Port=6000;", web["ConnectionStrings__db"], StringComparison.Ordinal);
        Assert.Equal("5", Assert.Single(
            Variables.Of(options, options.Services[2], 1),
            each => each.Key.Equals("ConnectionStrings__db", StringComparison.OrdinalIgnoreCase)).Value);
    }

    [Fact]
    public void A_saved_schedule_has_the_whole_system_and_opens_with_the_paths_of_Windows()
    {
        var options = Read("""
            { "services": [ { "name": "web", "program": "A.dll", "setup": "x", "environment": { "MyName": "v" },
                              "arguments": ["x y"] } ] }
            """) with { Date = ProgramOptions.DefaultDate };
        var path = _directory.File("failures/seed.json");
        ScheduleFile.Of(options.ScheduleOf(1), SeedResult.Broken(1, "failed"), []).Write(path);
        Assert.Contains("\"../A.dll\"", File.ReadAllText(path), StringComparison.Ordinal);
        Assert.Equivalent(options, ScheduleFile.Read(path, new ProgramScenario(options)).Programs, strict: true);

        File.WriteAllText(path, File.ReadAllText(path).Replace("../", @"..\\", StringComparison.Ordinal));
        Assert.Equivalent(options, ScheduleFile.Read(path, new ProgramScenario(options)).Programs, strict: true);
    }

    [Fact]
    public void A_list_keeps_each_argument_whole_and_a_text_that_is_split_inside_quotes_gets_a_warning()
    {
        var options = Read("""
            { "services": [
                { "name": "a", "program": "A.dll", "arguments": ["--name", "'node {i}'", ""],
                  "setup": "{\"k\":1} \"b\"" },
                { "name": "b", "program": "A.dll", "arguments": "--name 'x y'", "setup": [] }
              ],
              "client": { "program": "A.dll", "arguments": ["c d"] } }
            """);
        var (listed, client) = (options.Services[0], options.ClientService);

        Assert.Equal(["--name", "'node 2'", ""], listed.Split(listed.Arguments, 2));
        Assert.Equal(["{\"k\":1}", "\"b\""], listed.Split(listed.Setup!, 2));
        Assert.Empty(listed.Split(options.Services[1].Setup!, 2));
        Assert.Equal(["c d"], client.Split(client.Arguments, 0));
        Assert.Contains("inside quotes: --name 'x y'", Assert.Single(ArgumentText.Warnings(options)));
    }

    [Fact]
    public void A_file_describes_a_previous_build_as_a_test_does()
    {
        var options = Read("""
            { "services": [ { "name": "web", "program": "A.dll", "previous": {
                "program": "B.dll", "arguments": "x", "environment": { "Name": "v" },
                "migration": "migrate", "rollback": true, "allowFailedRequests": true } } ] }
            """);
        var service = SimService.Of("web", _directory.File("A.dll"))
            .WithPrevious(_directory.File("B.dll"), "migrate", rollback: true, allowFailedRequests: true)
            .WithPreviousArguments("x").WithPreviousEnvironment("Name", "v");

        Assert.Equivalent(service.Options, options.Services[0], strict: true);
    }

    [Fact]
    public void A_file_describes_migration_programs_and_a_pause_as_a_test_does()
    {
        var options = Read("""
            { "services": [ { "name": "web", "program": "A.dll", "previous": {
                "program": "B.dll", "migration": { "program": "C.dll" }, "allowedPause": 30,
                "previousMigration": { "program": "D.dll", "arguments": "up" } } } ] }
            """);
        var service = SimService.Of("web", _directory.File("A.dll")).WithPrevious(_directory.File("B.dll"))
            .WithMigration(_directory.File("C.dll")).WithPreviousMigration(_directory.File("D.dll"), "up")
            .WithAllowedPause(TimeSpan.FromSeconds(30));

        Assert.Equivalent(service.Options, options.Services[0], strict: true);
    }

    [Theory]
    [InlineData(
        """{ "name": "a", "program": "A.dll", "previous": { "program": "A.dll", "migration": {} } }""",
        "previous.migration")]
    [InlineData(
        """{ "name": "a", "program": "A.dll", "previous": { "program": "A.dll", "allowedPause": 0 } }""",
        "the allowed pause must be a second or more")]
    [InlineData("""{ "name": "a", "program": "A.dll", "arguments": [1] }""", "arguments: An argument must be a text")]
    [InlineData("""{ "name": "a", "programm": "A.dll" }""", "$.services[0].programm: There is no such field.")]
    [InlineData("name: a", "$.services[0]: This is not valid JSON. Look")]
    [InlineData("""{ "name": "a" }""", "services[0] needs a \"program\" or a \"kind\"")]
    [InlineData("""{ "program": "A.dll" }""", "missing required properties including: 'name'")]
    [InlineData("""{ "name": "a", "name": "b" }""", "Duplicate property 'name'")]
    [InlineData("""{ "name": "a", "kind": "mysql" }""", "there is no kind 'mysql'. Use one of postgres, redis")]
    [InlineData("""{ "name": "a", "program": "A.dll", "copies": "2" }""", "line 1, at $.services[0].copies")]
    [InlineData("""{ "name": "a", "program": "A.dll", "copies": 0 }""", "'a': the number of copies must be from 1")]
    [InlineData("""{ "name": "a", "program": "A.dll", "port": 70000 }""", "the port must be from 1 to 65535")]
    [InlineData("""{ "name": "a", "program": "A.dll", "environment": { "a=b": "" } }""", "'a=b' cannot be")]
    [InlineData("""{ "name": "a", "program": "B.dll" }""", "There is no file")]
    [InlineData("""{ "name": "a", "program": "A.dll" }""", "A.dll as a program, not as a library")]
    [InlineData("""{ "name": "a", "program": "system.json" }""", "system.json is not a compiled program")]
    [InlineData("""{ "name": "a b", "program": "A.dll" }""", "'a b' cannot name a service")]
    [InlineData("""{ "name": "Client", "program": "A.dll" }""", "The host name 'Client' is taken")]
    [InlineData("""{ "name": "a", "program": "A.dll", "copies": 1 }, { "name": "a1", "program": "A.dll" }""",
        "The host name 'a1' is taken")]
    [InlineData("""{ "name": "db", "kind": "postgres", "setup": "x" }""", "PostgreSQL takes only a name and a port")]
    [InlineData("""{ "name": "cache", "kind": "redis" }""", "dotnet add package Microsoft.Garnet")]
    [InlineData("""{ "name": "a", "program": "A.dll", "previous": {} }""", "at $.services[0].previous")]
    [InlineData("""{ "name": "a", "program": "A.dll", "previous": { "program": "B.dll" } }""",
        "B.dll, the previous build of 'a'")]
    [InlineData("""{ "name": "a", "kind": "rabbitmq", "previous": { "program": "A.dll" } }""", "only a program can")]
    [InlineData("""
        { "name": "a", "program": "A.dll", "previous": { "program": "A.dll", "migration": "m" } },
        { "name": "a-migration", "program": "A.dll" }
        """, "The host name 'a-migration' is taken")]
    [InlineData("""{ "name" "a" }""", "line 1, at $.services[0]")]
    [InlineData("null", "a list with at least one service")]
    [InlineData("""{ "name": "a", "program": "A.dll", "environment": { "b": [] } }""", "the variable b must be")]
    [InlineData("", "a list with at least one service")]
    public void A_wrong_file_is_refused_with_its_cause(string services, string cause)
    {
        File.WriteAllText(_directory.File("system.json"), $$"""{ "services": [ {{services}} ] }""");
        using var error = new StringWriter();
        Assert.Equal(
            ExitCode.WrongUsage, SimCommandLine.Run(["run", _directory.File("system.json")], TextWriter.Null, error));
        Assert.Contains(cause, $"{error}", StringComparison.Ordinal);
    }

    [Fact]
    public void A_file_in_a_code_page_of_Windows_is_not_misread()
    {
        File.WriteAllText(_directory.File("system.json"), """{ "services": "Köln" }""", System.Text.Encoding.Latin1);
        var file = new SystemFile(_directory.File("system.json"), RunCommand.Kinds);
        Assert.Contains(
            "not in UTF-8", Assert.Throws<InvalidDataException>(file.Read).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_empty_file_is_called_empty() => Assert.Contains(
        "The file is empty.", Assert.Throws<InvalidDataException>(() => Read("\n")).Message, StringComparison.Ordinal);

    private ProgramOptions Read(string text)
    {
        File.WriteAllText(_directory.File("system.json"), text);
        return new SystemFile(_directory.File("system.json"), RunCommand.Kinds).Read();
    }
}
