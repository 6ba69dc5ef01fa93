using RaftKv.Classes;

namespace RaftKv.WebTests;

[ClassVersion(1)]
internal sealed class Tally
{
    private int _count;

    public int Add() => ++_count;
}
