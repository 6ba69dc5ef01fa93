namespace RaftKv.Programs;

/// <summary>Clients that write a history to a relative path, with a call at the time of an answer.</summary>
internal static class Histories
{
    private const string Put = """{"c":1,"f":"put","k":"x","v":"1","t":[0,5]}""";
    private const string StaleRead = """{"c":1,"f":"get","k":"x","o":null,"t":[5,9]}""";
    private const string EarlierRead = """{"c":1,"f":"get","k":"y","o":null,"t":[1,2]}""";

    public static int Write(string way)
    {
        string[] operations = way switch
        {
            "takes-turns" => [Put, StaleRead],
            "pipelines" => [Put, EarlierRead, StaleRead],
            _ => ["""{"c":1,"f":"put","k":"x","v":"1","t":[0,null]}"""],
        };
        var header = $$"""{"format":"kv-history-1","model":"kv","ops":{{operations.Length}}}""";
        File.WriteAllLines("history.jsonl", [header, .. operations]);
        return 0;
    }
}
